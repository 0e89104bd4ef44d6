# Only what hangs is a failure in a test: beside many busy processes, the containers need minutes to become healthy.
x-slow-start: &slow-start
  healthcheck: { start_period: 15m }
services:
  redis-1: *slow-start
  redis-2: *slow-start
  redis-3: *slow-start
  sentinel-1: *slow-start
  sentinel-2: *slow-start
  sentinel-3: *slow-start
  api: *slow-start
  keeper: *slow-start
  push: *slow-start
  nginx: *slow-start
  prometheus: *slow-start
  alertmanager: *slow-start
