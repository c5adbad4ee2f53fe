name: Another bug
description: The command or the library does something other than its documentation says.
labels: [bug]
body:
  - type: textarea
    id: what
    attributes:
      label: What did you do, what did you see, what did you expect
      description: The exact commands or a small program, with their output and exit codes. The page that says otherwise, if there is one.
    validations:
      required: true
  - type: input
    id: code
    attributes:
      label: The code of the error
      description: With --json each error has a code; docs/guides/operating.md says what to do about each.
      placeholder: stale_lock
  - type: textarea
    id: version
    attributes:
      label: Output of "holdfast version --json"
      render: json
    validations:
      required: true
  - type: textarea
    id: place
    attributes:
      label: Output of "holdfast doctor --dir DIR --json"
      description: If it has to do with a directory, a filesystem or a phone.
      render: json
