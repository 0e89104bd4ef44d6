apiVersion: v2
name: item-integration
description: Saves every posted item once, and keeps what it acknowledged through crashes and failovers.
type: application
version: 1.2.2
appVersion: 1.2.2
kubeVersion: '>=1.30.0-0'
