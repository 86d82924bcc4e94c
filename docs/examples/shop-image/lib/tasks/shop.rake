namespace :shop do
  desc "Ship new orders until stopped"
  task ship: :environment do
    loop do
      shipped = Order.where(shipped_at: nil).update_all(shipped_at: Time.current)
      puts "orders shipped: #{shipped}" if shipped.positive?
      sleep 1
    end
  end

  desc "Count the orders of the last day"
  task report: :environment do
    puts "orders in the last day: #{Order.where(created_at: 1.day.ago..).count}"
  end
end
