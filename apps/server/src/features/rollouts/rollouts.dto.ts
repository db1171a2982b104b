import { ConfigChangeBody } from '../config/config-namespace.dto.js';
import { IsRolloutPlan } from '../config/config.dto.js';
import { IsFlag, IsFlagText, IsNaturalText, IsText, OptionalField } from '../../api/input/field-rules.js';

export class StartRolloutBody extends ConfigChangeBody {
  @IsRolloutPlan() rollout!: object;
}

export class PromoteRolloutBody {
  @OptionalField() @IsFlag('Stores the change even if a reader now rejects it.') force?: boolean;
}

export class AbortRolloutBody {
  @OptionalField() @IsText('Recorded with the cause.') comment?: string;
}

export class NamespaceStatusQuery {
  @OptionalField()
  @IsNaturalText('Only the instances that the write with this revision concerns, and whether they have accepted it.')
  revision?: string;
}

export class GetRolloutQuery {
  @OptionalField() @IsFlagText('Adds the values that it tries, or has tried. Secrets are masked.') candidate?: string;
}

export class ListRolloutsQuery {
  @OptionalField() @IsText('Default: all that the caller may read.') namespace?: string;
}
