"""Code that the tests, scenarios and measurements share."""
