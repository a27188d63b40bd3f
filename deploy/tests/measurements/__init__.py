"""Scripts that print figures for docs/internals/design. `.ci/deploy run` starts them."""
