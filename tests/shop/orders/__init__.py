"""The service `orders`."""
