name: Bug
description: Winnow fails, gives a wrong result, or does something else than the docs say.
body:
  - type: markdown
    attributes:
      value: |
        Issues are public. Leave out passwords, keys and real records.
        If someone could read or change what they may not, report it in private, on the **Security** tab.
  - type: textarea
    id: steps
    attributes:
      label: What did you do?
      description: Give the commands, the filter, and a few made-up records that show the bug.
    validations:
      required: true
  - type: textarea
    id: result
    attributes:
      label: What happened, and what did you expect?
      description: Paste the whole message and the exit code. For the service, add its log lines from that time.
    validations:
      required: true
  - type: textarea
    id: versions
    attributes:
      label: Versions
      description: Give `winnow --version`, `node --version` and your system. Add the broker and the Kafka client, if you use them.
    validations:
      required: true
  - type: textarea
    id: settings
    attributes:
      label: Settings
      description: For the service, paste what `winnow config check` prints. It leaves out secrets, but shows your host names.
      render: text
