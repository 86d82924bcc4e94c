class OrdersController < ActionController::API
  def index
    render json: Order.order(:id).last(20)
  end

  def create
    render json: Order.create!(item: params[:item]), status: :created
  end
end
