"""Scripts that print figures for docs/design. `.ci/deploy run` starts them."""
