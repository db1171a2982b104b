import { IsWatchId } from '../../api/input/field-rules.js';

export class CancelWatchMessage {
  @IsWatchId() watchId!: string;
}
