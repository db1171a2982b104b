sources:
  - libs/replica/src/proposals/proposal-envelope.ts
tests:
  - libs/replica/src/proposals/proposal-envelope
accepted:
  libs/replica/src/proposals/proposal-envelope.ts:
    - equivalent: The two shifts differ only in the sign, and a byte keeps only the low eight bits.
      mutants:
        - value >>> 0 → value >> 0
        - high >>> 8 → high >> 8
        - low >>> 24 → low >> 24
        - low >>> 16 → low >> 16
        - low >>> 8 → low >> 8
