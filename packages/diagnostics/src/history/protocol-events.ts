/** Separates the events that operators look for from those that only describe how the cluster works inside. */
import type { EventRow } from '@systole/api';

const operational =
  /^(?:node|resource|operation|fencing|grace|ticket|disk|dns)\.|^(?:cib\.changed|access\.used|daemon\.(?:started|stopped))$/;

/** Membership views, elections, transitions and the like. A warning or an error is never a protocol event. */
export const isProtocolEvent = ({ level, event }: EventRow): boolean => level === 'info' && !operational.test(event);
