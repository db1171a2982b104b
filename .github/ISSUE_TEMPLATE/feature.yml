name: Feature request
description: Something that you need and Latchkey does not do.
labels: [enhancement]
body:
  - type: textarea
    id: task
    attributes:
      label: What are you trying to do?
      description: Describe the task, and how you handle it today. This issue is public, so leave out secrets.
    validations:
      required: true
  - type: textarea
    id: proposal
    attributes:
      label: What would help?
      description: The code or command that you would like to write, or another tool that does this well.
  - type: input
    id: version
    attributes:
      label: Latchkey version and storage
      description: The output of `latchkey --version`, and Postgres or the embedded store, if you use Latchkey already.
