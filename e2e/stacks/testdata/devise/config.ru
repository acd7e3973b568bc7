# Rails with Devise and "remember me". Sessions are in cookies, as in a new project. With SETUP=salt, each logout
# changes a value of the user that Devise compares with the one in those cookies.
require "logger"
require "rails"
require "active_record/railtie"
require "action_controller/railtie"
require "devise"

ENV["DATABASE_URL"] = "sqlite3:devise.sqlite?timeout=5000"

class Shop < Rails::Application
  config.load_defaults 6.1
  config.root = __dir__
  config.eager_load = false
  config.cache_classes = true
  config.secret_key_base = "a public secret, for this test only"
  config.logger = Logger.new($stderr)
  config.log_level = :warn
end

Devise.setup do |config|
  require "devise/orm/active_record"
  config.stretches = 4 # A cheap hash leaves time for more logouts.
end

class User < ActiveRecord::Base
  devise :database_authenticatable, :rememberable

  def authenticatable_salt
    "#{super}#{session_token}"
  end
end

if ENV["SETUP"] == "salt"
  Warden::Manager.before_logout { |user| user&.update!(session_token: SecureRandom.hex) }
end

Shop.initialize!

class ApplicationController < ActionController::Base
end

class AccountsController < ApplicationController
  before_action :authenticate_user!

  def show
    render inline: "Signed in as <%= current_user.email %>", layout: true
  end
end

ActiveRecord::Base.connection.create_table(:users) do |table|
  table.string :email, :encrypted_password, :session_token
  table.datetime :remember_created_at
end
User.create!(email: "ada@example.com", password: "lovelace")
run Shop
