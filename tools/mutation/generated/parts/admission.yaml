sources:
  - apps/server/src/auth/auth.guard.ts
  - apps/server/src/auth/client-admission.ts
  - apps/server/src/auth/forwarded-clients.ts
  - apps/server/src/auth/request-credentials.ts
  - libs/node-service/src/assembly/attach-access.ts
tests:
  - apps/server/src/auth/
  - libs/node-service/src/assembly/attach-access
accepted:
  apps/server/src/auth/client-admission.ts:
    - speed: A shortcut. Without a refusal, the result is null for any route.
      mutants:
        - refusal === null → false
