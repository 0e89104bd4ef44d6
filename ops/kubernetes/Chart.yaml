apiVersion: v2
name: item-integration
description: Saves every posted item once, and keeps what it acknowledged through crashes and failovers.
type: application
version: 1.3.1
appVersion: 1.3.1
kubeVersion: '>=1.30.0-0'
