name: Bug report
description: Something does not work as documented. For a vulnerability, see SECURITY.md instead.
labels: [bug]
body:
  - type: textarea
    id: steps
    attributes:
      label: What did you do?
      description: Give the commands or a short program that reproduces the problem.
    validations:
      required: true
  - type: textarea
    id: result
    attributes:
      label: What happened, and what did you expect?
      description: Include the full error message. Remove passwords and private payloads.
    validations:
      required: true
  - type: textarea
    id: version
    attributes:
      label: Version and engine
      description: >-
        Name the engine and paste the output of `holdfast version`. For a problem with a
        filesystem or a phone, add `holdfast doctor`.
      render: text
    validations:
      required: true
