"""Tests of the release files under real Docker, systemd and Kubernetes. `.ci/deploy guest` runs them."""
