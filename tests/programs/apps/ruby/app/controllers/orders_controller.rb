class OrdersController < ActionController::API
  def show
    head :ok
  end

  def note
    logger.info(request.raw_post)
    head :ok
  end

  def pay
    charge
  end

  def send_invoice
    invoice
  end
end
