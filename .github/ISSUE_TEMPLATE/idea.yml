name: Idea
description: Winnow can't do a job that you have, or the docs don't say how.
body:
  - type: textarea
    id: job
    attributes:
      label: What do you want to get done?
      description: Describe the job, with an example. Say how large the topics are, if that matters.
    validations:
      required: true
  - type: textarea
    id: today
    attributes:
      label: How do you do it today?
      description: Say what you tried, which pages you read, and where you got stuck.
  - type: textarea
    id: proposal
    attributes:
      label: What would help?
