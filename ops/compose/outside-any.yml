# In place of outside.yml if .env has DATA_NETWORK and no OUTSIDE_NETWORK: Docker chooses the range.
networks:
  outside:
