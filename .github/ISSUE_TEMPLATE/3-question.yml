name: Question
description: How to do something, or why it is as it is.
labels: [question]
body:
  - type: textarea
    id: question
    attributes:
      label: What do you want to do
      description: The situation, more than the call that you have in mind.
    validations:
      required: true
  - type: textarea
    id: read
    attributes:
      label: Where did you look
      description: README.md, docs/guides/retries.md, docs/reference/states.md and docs/guides/operating.md answer much. If one of them misled you, say where.
