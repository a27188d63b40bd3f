require "json"

def charge
  JSON.parse("<html>Bad Gateway</html>")
rescue JSON::ParserError
  raise "the payment provider sent no JSON"
end

def invoice(customer = nil)
  customer.recipient
end
