name: Question or feature request
description: Ask how to do something, or suggest an improvement.
labels: [question]
body:
  - type: textarea
    id: goal
    attributes:
      label: What are you trying to do?
    validations:
      required: true
  - type: textarea
    id: tried
    attributes:
      label: What have you tried?
      description: If the documentation was unclear, tell us which page.
