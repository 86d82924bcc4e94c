# Without internet, name an image here that has what the first stage installs.
ARG BASE=rails

FROM debian:12-slim AS rails
RUN apt-get update \
 && apt-get install --yes --no-install-recommends ruby-railties ruby-actionpack ruby-activerecord ruby-pg puma tzdata \
 && rm -rf /var/lib/apt/lists/*

FROM ${BASE}
COPY . /shop
WORKDIR /shop
RUN chmod -R a+rX .
ENV RAILS_ENV=production RACK_ENV=production
USER nobody
