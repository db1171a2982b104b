import { applyDecorators } from '@nestjs/common';
import { ApiProperty } from '@nestjs/swagger';
import { IsArray, IsString } from 'class-validator';
import type { Grant } from '@latchkey/contracts';
import {
  IsFlagText,
  IsInteger,
  IsListOf,
  IsNaturalText,
  IsText,
  IsTextLike,
  OptionalField,
} from '../../api/input/field-rules.js';

const IDENTITY = 'The name of a user or service.';
const SUBJECT = 'The subject of a client certificate.';
const MAX_JWT_CHARACTERS = 16_384;
const ROLES = { message: 'must be a list of role names' };

const IsRoles = (): PropertyDecorator =>
  applyDecorators(IsArray(ROLES), IsString({ each: true, ...ROLES }), ApiProperty({ type: [String] }));
const IsGrants = (): PropertyDecorator => IsListOf('RoleGrant', 'must be a list of grants');

export class RotateTokenBody {
  @OptionalField() @IsInteger('How long it stays valid.') ttlMs?: number | null;
}

export class CreateTokenBody extends RotateTokenBody {
  @IsText(IDENTITY) identity!: string;
  @IsRoles() roles!: string[];
}

export class LoginBody {
  @IsTextLike(
    new RegExp(`^[\\s\\S]{0,${MAX_JWT_CHARACTERS}}$`),
    `must be a JWT of at most ${MAX_JWT_CHARACTERS} characters`,
    'The ID token.',
  )
  jwt!: string;

  @OptionalField() @IsText('The token of an earlier login, to extend it.') token?: string | null;
}

export class BrowserLoginBody {
  @IsTextLike(/^https?:\/\/\S{1,8192}$/, "must be the dashboard's URL") pageUrl!: string;
}

export class CreateRoleBody {
  @IsText() name!: string;
  @OptionalField() @IsGrants() grants?: Grant[] | null;
}

export class GrantsBody {
  @IsGrants() grants!: Grant[];
}

export class MapCertificateBody {
  @IsTextLike(/^(?!subject=)[\w.]+=/, 'must be a distinguished name such as CN=billing,O=Example', SUBJECT)
  subject!: string;

  @IsRoles() roles!: string[];
  @OptionalField() @IsText(IDENTITY) identity?: string | null;
}

export class ForceQuery {
  @OptionalField() @IsFlagText('Proceeds even if no admin credential would remain.') force?: string;
}

export class UnmapCertificateQuery extends ForceQuery {
  @IsText(SUBJECT) subject!: string;
}

export class AuditQuery {
  @OptionalField() @IsNaturalText('Only entries before this position, for the next page.') before?: string;
  @OptionalField() @IsNaturalText('The most entries to return.') limit?: string;
  @OptionalField() @IsText(IDENTITY) identity?: string;
  @OptionalField() @IsText('Only entries about the settings of this namespace.') namespace?: string;
  @OptionalField() @IsText('Only actions that start with this text, such as `token`.') action?: string;
}
