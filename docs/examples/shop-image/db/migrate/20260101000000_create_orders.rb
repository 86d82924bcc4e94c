class CreateOrders < ActiveRecord::Migration[6.1]
  def change
    create_table :orders do |t|
      t.string :item, null: false
      t.datetime :shipped_at, index: true
      t.timestamps
    end
  end
end
