"""Tests that are scripts, because they take options or need namespaces of their own. `.ci/deploy run` starts them."""
