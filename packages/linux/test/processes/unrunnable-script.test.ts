import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { explainedOutcome } from '../../src/processes/indirect-launch.ts';

test.each([
  ['#!/bin/sh\r\n', { type: 'notStarted', code: 'ENOENT', message: '' }, 'CRLF'],
  ['#!/usr/bin/env python3\r\n', { type: 'exited', code: 127 }, 'CRLF'],
  ['#!/bin/sh\n', { type: 'notStarted', code: 'EACCES', message: '' }, 'chmod +x'],
  ['#!/bin/sh\n', { type: 'exited', code: 127 }, 'exited'],
] as const)('the script %j with the outcome %j is reported with "%s"', (text, outcome, expected) => {
  const directory = mkdtempSync(join(tmpdir(), 'systole-script-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'agent'), text);
  expect(JSON.stringify(explainedOutcome(join(directory, 'agent'), outcome))).toContain(expected);
});
