sources:
  - libs/node-service/src/standby/stance.ts
  - libs/node-service/src/standby/succession.ts
tests:
  - libs/node-service/src/standby/stance
  - libs/node-service/src/standby/succession
accepted:
  libs/node-service/src/standby/stance.ts:
    - equivalent: Only narrows the type. Without data, no build is too old.
      mutants:
        - data?.clusterVersion → data.clusterVersion
    - equivalent: A text has no check value, so no process lacks it.
      mutants:
        - '[] → ["Stryker was here"]'
  libs/node-service/src/standby/succession.ts:
    - equivalent: A text has no check value and no id, so no process lacks it and no secret fails for it.
      mutants:
        - '[] → ["Stryker was here"]'
        - '[] → ["Stryker was here"] (2)'
        - '[] → ["Stryker was here"] (3)'
        - '[] → ["Stryker was here"] (4)'
        - '[] → ["Stryker was here"] (8)'
    - equivalent: The sight of the first owner, and each claim, set these before they are used.
      mutants:
        - false → true (2)
        - false → true (5)
    - equivalent: The time is not used without a vacancy, and the next one starts it again.
      mutants:
        - vacancy !== null → true
    - equivalent: While a process is with its owner, that decides wherever these two count. The next owner sets them again.
      mutants:
        - false → true (11)
