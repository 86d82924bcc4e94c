class Order < ActiveRecord::Base
  validates :item, presence: true
end
