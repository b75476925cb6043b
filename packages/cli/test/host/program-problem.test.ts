import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { lintAlerts } from '@systole/admission/lint/alerts';
import { expect, onTestFinished, test } from 'vitest';
import { programProblem } from '../../src/host/program-problem.ts';
import { configured } from '../support.ts';

test('reports an alert whose program is not executable', () => {
  const directory = mkdtempSync(join(tmpdir(), 'systole-alerts-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'good'), '#!/bin/sh\n', { mode: 0o755 });
  writeFileSync(join(directory, 'private'), '#!/bin/sh\n', { mode: 0o700 });
  const configuration = configured(`
    alert good ${directory}/good
    alert private ${directory}/private
    alert gone ${directory}/gone
    alert folder ${directory}
    alert part bin/alert
    alert name tell-me`);
  const found = lintAlerts(configuration, programProblem);
  expect(found.map(({ level, text }) => `${level}: ${text.replaceAll(directory, '')}`)).toEqual([
    'warning: alert private: /private is not executable by the cluster user on this machine, so this node cannot send the alert',
    'warning: alert gone: /gone does not exist on this machine, so this node cannot send the alert',
    'warning: alert folder:  is not a regular file on this machine, so this node cannot send the alert',
    'error: alert part cannot send notifications: bin/alert is not an absolute path',
  ]);
});

test('a built-in alert needs valid recipients', () => {
  const configuration = configured(`
    alert good systole:webhook attributes url=lrm:// to https://chat.example.com/hook
    alert post systole:mail to ops@example.com to ops
    alert none systole:mail
    alert chat systole:webhook to chat.example.com
    alert typo systole:webhok to https://chat.example.com/hook`);
  const found = lintAlerts(configuration, programProblem);
  expect(found.map(({ text }) => text.replace(' cannot send notifications', ''))).toEqual([
    'alert post: "ops" is not a valid recipient for systole:mail',
    'alert none: no recipient is configured',
    'alert chat: "chat.example.com" is not a valid recipient for systole:webhook',
    'alert typo: systole:webhok is not a built-in sender; did you mean "systole:webhook"?',
  ]);
});
