sources:
  - apps/server/src/admission/auth.guard.ts
  - apps/server/src/admission/client-admission.ts
  - apps/server/src/admission/forwarded-clients.ts
  - apps/server/src/admission/request-credentials.ts
  - libs/node-service/src/assembly/attach-access.ts
tests:
  - apps/server/src/admission/client-admission
  - apps/server/src/admission/request-credentials
  - apps/server/src/features/auth/
  - libs/node-service/src/assembly/attach-access
accepted:
  apps/server/src/admission/client-admission.ts:
    - speed: A shortcut. Without a refusal, the result is null for any route.
      mutants:
        - refusal === null → false
