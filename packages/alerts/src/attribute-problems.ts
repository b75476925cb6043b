/** Classifies the node attributes that report a lasting problem. */
import { nodeFacts } from '@systole/cib';
import { backupChange, certificateChange, fitnessChange, jobChange, replicaChange } from './describe-event.ts';
import type { NotifiableEvent } from './notifiable-event.ts';

export interface AttributeProblem {
  /** The same for the event that begins the problem, and for the one that ends it. */
  readonly key: string;
  readonly isOver: boolean;
  /** No service is affected, but the next fault may not be survived. */
  readonly isWeakness: boolean;
  readonly advice?: string;
}

/** Undefined for any other event. */
export function attributeProblem(event: NotifiableEvent): AttributeProblem | undefined {
  if (event.kind !== 'attribute') return undefined;
  const weakness = { isOver: event.value === null, isWeakness: true, advice: 'for details: systole status' };
  const replica = replicaChange(event);
  if (replica !== undefined)
    return { ...weakness, key: `replica/${replica.resource}/${event.node}`, isOver: replica.isOver };
  const job = jobChange(event);
  if (job !== undefined) {
    // What has interrupted the job has had its own message.
    const isWeakness = event.name.startsWith(nodeFacts.interruptedJob.name);
    return { key: `${isWeakness ? 'interruption' : 'job'}/${job.resource}`, isOver: job.isOver, isWeakness };
  }
  const fitness = fitnessChange(event);
  if (fitness !== undefined) return { key: `unfit/${fitness.resource}`, isOver: fitness.isOver, isWeakness: false };
  const backup = backupChange(event);
  if (backup !== undefined) return { key: `backup/${backup.resource}`, isOver: backup.isOver, isWeakness: false };
  const certificate = certificateChange(event);
  if (certificate !== undefined)
    return { key: `certificate/${certificate.resource}`, isOver: certificate.isOver, isWeakness: true };
  switch (event.name) {
    case nodeFacts.procedure.name:
      return { key: 'procedure', isOver: event.value === null, isWeakness: false };
    case nodeFacts.resilience.name:
      return { ...weakness, key: 'resilience', advice: 'for details: systole resilience' };
    case nodeFacts.diskHealth.name:
      return { ...weakness, key: `disk/${event.node}` };
    default:
      return undefined;
  }
}
