import { ApiProperty } from '@nestjs/swagger';
import { IsArray } from 'class-validator';
import {
  CONFIG_FILE_FORMATS,
  ENV_NAMES,
  type ConfigFileFormat,
  type EnvNames,
  type RolloutPlan,
} from '@latchkey/contracts';
import {
  IsBase64Text,
  IsFlag,
  IsListOf,
  IsNaturalText,
  IsOneOf,
  IsPositiveInteger,
  IsPrefix,
  IsText,
  OptionalField,
} from '../../api/input/field-rules.js';
import { PARTIAL, GuardedChange, IsGivenJson, IsSecretFlag, OptionalRolloutPlan, RevealQuery } from './config.dto.js';

const DRY_RUN = 'Returns the changes without applying them.';
const CHECK = 'With `dryRun`: also asks the running instances, as a plan does.';
const TIMEOUT = 'How long an instance may take to answer a plan. Default: 10 seconds.';

const IsFormat = (): PropertyDecorator =>
  IsOneOf(CONFIG_FILE_FORMATS, `must be one of ${CONFIG_FILE_FORMATS.join(', ')}`, 'The file format.');

export class ConfigChangeBody extends GuardedChange {
  @IsListOf('SettingWrite') changes!: readonly unknown[];
}

export class ConfigPlanBody extends ConfigChangeBody {
  @OptionalField() @IsPositiveInteger(TIMEOUT) timeoutMs?: number;
}

// A repeated rollback or import is recognized by a hash of its fields in the order below. Keep it, for rolling upgrades.

export class NamespaceRollbackBody extends GuardedChange {
  @IsPositiveInteger() revision!: number;
  @OptionalField() @IsPrefix() prefix?: string;
  @OptionalField() @IsFlag(DRY_RUN) dryRun?: boolean;
  @OptionalRolloutPlan() rollout?: RolloutPlan;
  @OptionalField() @IsFlag(CHECK) check?: boolean;
  @OptionalField() @IsPositiveInteger(TIMEOUT) timeoutMs?: number;
  @OptionalField() @IsFlag(PARTIAL) partial?: boolean;
}

export class ConfigUndoBody extends GuardedChange {
  @IsPositiveInteger('The revision of the change.') revision!: number;
  @OptionalField() @IsFlag('Undoes all namespaces and steps of its sync. Keys are then `namespace/key`.') all?: boolean;
  @OptionalField() @IsFlag(PARTIAL) partial?: boolean;
  @OptionalField() @IsFlag(DRY_RUN) dryRun?: boolean;
}

export class ConfigImportBody extends GuardedChange {
  @OptionalField() @IsText() content?: string;
  @OptionalField() @IsBase64Text('In place of `content`, for a file in any encoding.') contentBase64?: string;
  @OptionalField() @IsFormat() format?: ConfigFileFormat;
  @OptionalField() @IsText('Its extension selects the format if `format` is absent.') fileName?: string;

  @OptionalField()
  @IsArray({ message: 'must be a list' })
  @ApiProperty({ type: 'integer', isArray: true, description: 'Selects documents of a file that has several.' })
  documents?: readonly number[];

  @OptionalField() @IsFlag('Deletes the settings that the file lacks.') prune?: boolean;
  @OptionalField() @IsSecretFlag() secret?: boolean;
  @OptionalField() @IsFlag(DRY_RUN) dryRun?: boolean;

  @OptionalField()
  @IsPrefix('Reads and prunes only the settings under it. Every key of the file must start with it.')
  prefix?: string;

  @OptionalRolloutPlan() rollout?: RolloutPlan;
  @OptionalField() @IsPositiveInteger('A map whose key has this many segments is one setting.') depth?: number;
  @OptionalField() @IsFlag(CHECK) check?: boolean;
  @OptionalField() @IsPositiveInteger(TIMEOUT) timeoutMs?: number;
}

export class ConfigExportQuery extends RevealQuery {
  @OptionalField() @IsFormat() format?: ConfigFileFormat;
  @OptionalField() @IsPrefix() prefix?: string;

  @OptionalField()
  @IsOneOf(
    ENV_NAMES,
    `must be one of ${ENV_NAMES.join(', ')}`,
    'For `env`: `variable`, the default, writes `apiKey` as `APIKEY`; `stored` keeps it.',
  )
  names?: EnvNames;
}

export class ConfigDiffQuery extends RevealQuery {
  @IsNaturalText('The earlier revision.') from!: string;
  @OptionalField() @IsNaturalText('The later revision. Default: the current one.') to?: string;
  @OptionalField() @IsPrefix() prefix?: string;
}

export class ConfigSchemaBody {
  @OptionalField() @IsPrefix() prefix?: string;
  @IsGivenJson('A JSON Schema, or null to remove it.') schema: unknown;
}

export class ConfigPurgeBody {
  @OptionalField() @IsText() key?: string;
}

export class ConfigRetentionBody {
  @IsPositiveInteger() versions!: number;
}
