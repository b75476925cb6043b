/** The options of `crm_simulate` that say what to simulate and what to show. */
import { eventOptions } from './events.ts';

export const simulationOptions = {
  ...eventOptions,
  run: ['flag', '-R', '--run'],
  simulate: ['flag', '-S', '--simulate'],
  inPlace: ['flag', '-X', '--in-place'],
  opFail: ['value', '-F', '--op-fail'],
  datetime: ['value', '-t', '--set-datetime'],
  attributes: ['flag', '-A', '--show-attrs'],
  failCounts: ['flag', '-c', '--show-failcounts'],
  scores: ['flag', '-s', '--show-scores'],
  utilization: ['flag', '-U', '--show-utilization'],
  saveInput: ['value', '-I', '--save-input'],
  saveOutput: ['value', '-O', '--save-output'],
  saveGraph: ['value', '-G', '--save-graph'],
  saveDot: ['value', '-D', '--save-dotfile'],
  quiet: ['flag', '-Q', '--quiet'],
} as const;

export type SimulationOption = keyof typeof simulationOptions;
