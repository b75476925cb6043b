export { type BlockedAction, TransitionEngine } from './engine.ts';
export type { TransitionEffect, TransitionInput } from './contract.ts';
