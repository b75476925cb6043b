/** Live regions for screen readers. A new error is announced immediately, other changes at intervals, and nothing on page load. */
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { useCluster } from '../cluster.ts';
import { useThrottled } from '../hooks.ts';

const intervalMs = 5000;

export function Announcements(): JSX.Element {
  const findings = useCluster().status.troubles;
  const previous = useRef(findings);
  const [{ urgent, other }, announce] = useState({ urgent: '', other: '' });
  useEffect(() => {
    const known = new Set(previous.current.map(({ text }) => text));
    const isFewer = findings.length < previous.current.length;
    previous.current = findings;
    const added = findings.find(({ text }) => !known.has(text));
    const open = findings.filter(({ level }) => level !== 'note').length;
    if (added?.level === 'error') announce({ urgent: added.text, other: '' });
    else if (added !== undefined) announce({ urgent: '', other: added.text });
    else if (isFewer)
      announce({ urgent: '', other: open === 0 ? 'All problems are resolved' : `Problems left: ${open}` });
  }, [findings]);
  return (
    <div class="visually-hidden">
      <p role="alert">{urgent}</p>
      <p role="status">{useThrottled(other, intervalMs)}</p>
    </div>
  );
}
