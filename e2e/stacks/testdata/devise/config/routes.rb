Rails.application.routes.draw do
  devise_for :users
  resource :account, only: :show
  root "accounts#show"
end
