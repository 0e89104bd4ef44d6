name: node
description: Installs the Node of the images, whose version only the Dockerfile names.

runs:
  using: composite
  steps:
    - id: image
      run: grep -o 'NODE_VERSION=.*' Dockerfile >>"$GITHUB_OUTPUT"
      shell: sh
    - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
      with:
        node-version: ${{ steps.image.outputs.NODE_VERSION }}
