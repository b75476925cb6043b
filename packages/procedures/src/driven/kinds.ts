/** The kinds of driven procedures. Stored positions refer to these steps, so a released kind must keep them. */
import {
  type NewPrimary,
  type NewStandby,
  type PasswordRotation,
  primarySteps,
  rotationSteps,
  standbySteps,
} from './postgresql.ts';
import type { Step } from './steps.ts';

/** Undefined for a kind of a later release. */
export function stepsOf(kind: string, input: unknown): readonly Step[] | undefined {
  switch (kind) {
    case 'postgresql-primary':
      return primarySteps(input as NewPrimary);
    case 'postgresql-standby':
      return standbySteps(input as NewStandby);
    case 'postgresql-password':
      return rotationSteps(input as PasswordRotation);
    default:
      return undefined;
  }
}
