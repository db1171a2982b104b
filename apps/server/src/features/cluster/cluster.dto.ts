import type { PipeTransform } from '@nestjs/common';
import { ApiPropertyOptional } from '@nestjs/swagger';
import { ValidateIf } from 'class-validator';
import { IsFlag, IsTextLike, OptionalField } from '../../api/input/field-rules.js';

export const NODE_ID = /^[A-Za-z0-9_.-]{1,64}$/;
export const NODE_ID_RULE = 'must be a node id: 1 to 64 letters, digits, dots, dashes or underscores';
/** A peer URL has no path, because the transport adds its own. */
const PEER_URL = /^https?:\/\/[A-Za-z0-9._[\]:-]{1,255}:\d{1,5}$/;
export const PEER_URL_RULE = 'must be a URL such as http://10.0.0.4:7401';

/** Treats a missing body as empty, so that `curl -X POST` is enough where every field is optional. */
export const EMPTY_IF_ABSENT: PipeTransform = { transform: (body: unknown) => (body === undefined ? {} : body) };

export class AddMemberBody {
  @IsTextLike(NODE_ID, NODE_ID_RULE) id!: string;
  @IsTextLike(PEER_URL, PEER_URL_RULE, 'Where the other nodes reach the member.') peerUrl!: string;
}

export class TransferLeadershipBody {
  @ValidateIf((_, to) => to !== undefined)
  @ApiPropertyOptional()
  @IsTextLike(NODE_ID, NODE_ID_RULE, 'Default: the voter with the longest log.')
  to?: string;
}

export class SafeToStopBody {
  @ValidateIf((_, id) => id !== undefined)
  @ApiPropertyOptional()
  @IsTextLike(NODE_ID, NODE_ID_RULE, 'A node with another id responds with NOT_FOUND.')
  id?: string;

  @ValidateIf((_, name) => name !== undefined)
  @ApiPropertyOptional()
  @IsTextLike(/^.{1,300}$/, 'must be the name of a process', 'With standbys. Default: the one that gets the request.')
  process?: string;

  @OptionalField()
  @IsFlag('The whole cluster may be stopping: agree if all other voters that run are asking too.')
  shutdown?: boolean;
}
