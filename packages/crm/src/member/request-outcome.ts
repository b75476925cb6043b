/**
 * Determines the outcome of a request that left this node in a view that ended before delivering it here. Members on
 * the other side of a partition may have applied it. When this node adopts their CIB, the request may be sent again
 * only if it is provably absent.
 */
import {
  changesMissingIn,
  earlierConfigurationsMax,
  invertChange,
  isEqual,
  type Json,
  type ReplicaState,
  touchesConfiguration,
  touchesCopies,
} from '@systole/cib';
import type { ChangeMessage, ControllerMessage } from '../contract/messages.ts';

/** `resend` means that the request was not applied, or that applying it twice is harmless. */
export type RequestOutcome = 'applied' | 'resend' | 'unknown';

/** `ours` does not contain the request; `theirs` differs from it and replaces it. */
export function outcomeIn(theirs: ReplicaState, ours: ReplicaState, message: ControllerMessage): RequestOutcome {
  if (message.type === 'cleaned' || message.type === 'markFailed') return 'unknown'; // they leave no record
  if (message.type !== 'change' || message.change.edits.length === 0) return 'resend';
  // A record of current copies may have been replaced and then restored, so that the change would apply a second time.
  if (!touchesConfiguration(message.change) && touchesCopies(message.change))
    return theirs.cib.version.epoch === ours.cib.version.epoch ? 'resend' : 'unknown';
  if (!touchesConfiguration(message.change))
    return isEqual(asJson(theirs.cib.status.tickets), asJson(ours.cib.status.tickets)) ? 'resend' : 'unknown';
  if (isRecorded(theirs, ours, message)) return 'applied';
  const oldest = theirs.records.length < earlierConfigurationsMax ? undefined : theirs.records[0];
  const isHistoryComplete =
    oldest === undefined || ours.records.some((record) => isEqual(asJson(record), asJson(oldest)));
  return isHistoryComplete ? 'resend' : 'unknown';
}

function isRecorded(theirs: ReplicaState, ours: ReplicaState, { change, user, at, command }: ChangeMessage): boolean {
  const { edits } = invertChange(change, change.base);
  return changesMissingIn(ours, theirs).some(
    (record) =>
      record.user === user && record.at === at && record.command === command && isEqual(record.inverse.edits, edits),
  );
}

/** The model is plain JSON; its interfaces only lack an index signature. */
const asJson = (value: object): Json => value as Json;
