import { replaySavedPlans } from './saved-plans.ts';

replaySavedPlans(2);
