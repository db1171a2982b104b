name: Bug report
description: Something fails, or differs from the manual.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: |
        Report a vulnerability privately, from the **Security** tab.

        **This issue is public.** Remove tokens, keys, database URLs, secret settings and private host names from everything that you paste.
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
      description: Include the whole error message and its code.
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: Steps to reproduce it
      description: The commands or a short program. If it happened only once, say what the cluster was doing.
    validations:
      required: true
  - type: input
    id: version
    attributes:
      label: Latchkey version
      description: The output of `latchkey --version`, and the versions of the nodes and the SDK if they differ.
    validations:
      required: true
  - type: dropdown
    id: storage
    attributes:
      label: Storage
      options:
        - Postgres
        - Embedded store
        - A plug-in
        - In memory, as in a test cluster
        - Unknown, or no cluster is involved
    validations:
      required: true
  - type: input
    id: environment
    attributes:
      label: Environment
      description: Node version, operating system, number of nodes and how they run (`latchkey up`, Compose, Helm or another way).
  - type: textarea
    id: doctor
    attributes:
      label: Output of latchkey doctor
      description: Run `latchkey doctor` while the problem lasts. Check the output for secrets and private addresses, and leave out a command line with a token.
      render: text
  - type: textarea
    id: logs
    attributes:
      label: Logs
      description: What the nodes and your application logged at the time, without secrets.
      render: text
