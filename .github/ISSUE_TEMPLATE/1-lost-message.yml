name: Lost message or corrupt store
description: A message disappeared, changed or came back after its ack, or the store reports corruption.
labels: [lost-message]
body:
  - type: markdown
    attributes:
      value: |
        First stop every program that uses the store and **copy its files** with `cp -a`. Do this
        before running `recover` or `collect`. The copy contains your payloads, so do not attach it.

        Delivery is at least once. A second delivery after a crash or an expired lease is expected.
  - type: textarea
    id: what
    attributes:
      label: What happened?
      description: Include message IDs, times, and what the enqueue or ack returned.
    validations:
      required: true
  - type: textarea
    id: before
    attributes:
      label: What led up to it?
      description: For example, a killed process, power cut, full disk, restore or failover.
  - type: textarea
    id: diagnostics
    attributes:
      label: Engine and diagnostics
      description: >-
        Name the engine and paste the output of `holdfast version` and `holdfast status --json`.
        For the file engine, add `holdfast verify` and `holdfast doctor`. Remove anything private.
      render: text
    validations:
      required: true
