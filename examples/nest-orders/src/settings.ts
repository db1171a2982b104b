import { IsInt, Min } from 'class-validator';

/** The namespace `orders`, with defaults for keys that are not set. */
export class Settings {
  @IsInt() @Min(1) maxTotal: number = 1_000;
  /** How long the simulated payment provider and carrier take. */
  @IsInt() @Min(0) partnerDelayMs: number = 200;
}
