# The network from the push workers to endpoints. A handler in a container joins it, see docs/push.md.
networks:
  outside:
    # The name contains the range, because Compose would otherwise stop all containers in it to change the range.
    name: ${COMPOSE_PROJECT_NAME:-item-integration}_outside_${OUTSIDE_NETWORK:-172.16.240}
    ipam:
      # Docker does not choose 172.16 by itself.
      config: [{ subnet: '${OUTSIDE_NETWORK:-172.16.240}.0/24' }]
