/** The kinds of driven procedures. Stored positions refer to these steps, so a released kind must keep them. */
import type { Step } from '@systole/procedures/driven-steps';
import type { Kinds } from '@systole/procedures/driven/advance';
import { databaseRestartKind } from '../preparation.ts';
import { type DatabaseRestart, databaseRestartSteps } from './database-restart.ts';
import { type DatabaseChange, databaseSteps } from './databases.ts';
import { formerSetupSteps } from './former-setups.ts';
import { conversionSteps, encryptionSteps, type PairConversion, type PairEncryption } from './postgresql.ts';
import { restoreSteps, type ServiceRestore } from './restore.ts';
import type { RolloutPlan } from './rollout-plan.ts';
import { withRollout } from './rollout.ts';
import { type PasswordRotation, rotationSteps } from './rotation.ts';
import {
  additionSteps,
  changeSteps,
  deploySteps,
  removalSteps,
  type ServiceAddition,
  type ServiceChange,
  type ServiceDeploy,
  type ServiceRemoval,
} from './steps.ts';
import { type CopyReplacement, replacementSteps } from './volume-replacement.ts';
import { setupSteps, type VolumeSetup } from './volume-setup.ts';

/** Any procedure of a service may bring a new version. */
type WithRollout = { readonly rollout?: RolloutPlan };

function stepsOf(kind: string, input: unknown, holder: string): readonly Step[] | undefined {
  const steps = ownStepsOf(kind, input, holder);
  const rollout = steps && (input as WithRollout).rollout;
  return steps && rollout ? withRollout(rollout, steps) : steps;
}

function ownStepsOf(kind: string, input: unknown, holder: string): readonly Step[] | undefined {
  switch (kind) {
    case 'service-publish':
    case 'service-release':
      return (input as WithRollout).rollout && [];
    case 'postgresql-convert':
      return conversionSteps(input as PairConversion);
    case 'postgresql-encrypt':
      return encryptionSteps(input as PairEncryption);
    case 'service-rotate-password':
      return rotationSteps(input as PasswordRotation);
    case databaseRestartKind:
      return databaseRestartSteps(input as DatabaseRestart);
    case 'service-restore':
      return restoreSteps(input as ServiceRestore);
    case 'service-database':
      return databaseSteps(input as DatabaseChange);
    case 'service-add':
      return additionSteps(input as ServiceAddition);
    case 'service-set':
      return changeSteps(input as ServiceChange);
    case 'deploy':
      return deploySteps(input as ServiceDeploy);
    case 'service-remove':
    case 'service-remove-volume':
      return removalSteps(input as ServiceRemoval);
    case 'service-replicate':
      return setupSteps(input as VolumeSetup);
    case 'service-replace-copy':
      return replacementSteps(input as CopyReplacement);
    default:
      return formerSetupSteps(kind, input, holder);
  }
}

const subjectOf: Kinds['subjectOf'] = (kind, input) => {
  switch (kind) {
    case 'service-add':
      return { verb: 'add', service: (input as ServiceAddition).name };
    case 'service-set':
      return { verb: 'set', service: (input as ServiceChange).name };
    case 'service-publish':
    case 'service-release': {
      const { service } = (input as Required<WithRollout>).rollout;
      return { verb: kind === 'service-publish' ? 'publish' : 'deploy', service };
    }
    case 'deploy': {
      const { endpoints, keepsRelease } = input as ServiceDeploy;
      return { verb: keepsRelease === true ? 'restart' : 'deploy', service: endpoints.name };
    }
    case 'service-remove':
    case 'service-remove-volume':
      return { verb: 'remove', service: (input as ServiceRemoval).name };
    case 'service-replicate': {
      const { volume, existing } = input as VolumeSetup;
      return { verb: existing === undefined ? 'add' : 'set', service: volume.name };
    }
    case databaseRestartKind: {
      const { name, change } = input as DatabaseRestart;
      return { verb: change === undefined ? 'restart' : 'set', service: name };
    }
    case 'service-database': {
      const { name, creation } = input as DatabaseChange;
      return { verb: creation === undefined ? 'set' : 'add', service: name };
    }
    case 'service-restore':
      return { verb: 'restore', service: (input as ServiceRestore).service.name };
    case 'service-replace-copy':
      return { verb: 'replace-disk', service: (input as CopyReplacement).volume.name };
    default:
      return undefined;
  }
};

export const kinds: Kinds = { stepsOf, subjectOf };
