Rails.application.routes.draw do
  get "up", to: proc { [200, {}, ["up\n"]] }
  resources :orders, only: %i[index create]
end
