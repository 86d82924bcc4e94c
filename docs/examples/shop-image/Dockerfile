FROM debian:12-slim
RUN apt-get update \
 && apt-get install --yes --no-install-recommends ruby-railties ruby-actionpack ruby-activerecord ruby-pg puma tzdata \
 && rm -rf /var/lib/apt/lists/*
COPY . /shop
WORKDIR /shop
ENV RAILS_ENV=production RACK_ENV=production
USER nobody
