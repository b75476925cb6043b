/** For screen readers: a new error is read out at once, other changes in one sentence now and then; nothing when the page opens. */
import type { ConsoleStatus } from '@systole/api/console';
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { useRested } from './common.tsx';

const restMs = 5000;

export function Spoken({ troubles }: Pick<ConsoleStatus, 'troubles'>): JSX.Element {
  const before = useRef(troubles);
  const [{ urgent, other }, setSaid] = useState({ urgent: '', other: '' });
  useEffect(() => {
    const known = new Set(before.current.map(({ text }) => text));
    const isFewer = troubles.length < before.current.length;
    before.current = troubles;
    const added = troubles.find(({ text }) => !known.has(text));
    const left = troubles.filter(({ level }) => level !== 'note').length;
    if (added?.level === 'error') setSaid({ urgent: added.text, other: '' });
    else if (added !== undefined) setSaid({ urgent: '', other: added.text });
    else if (isFewer) setSaid({ urgent: '', other: left === 0 ? 'Nothing is wrong any more' : `Still wrong: ${left}` });
  }, [troubles]);
  return (
    <div class="hidden">
      <p role="alert">{urgent}</p>
      <p role="status">{useRested(other, restMs)}</p>
    </div>
  );
}
