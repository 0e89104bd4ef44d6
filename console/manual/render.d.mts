import type { Manual } from '../../src/http/pages/manual-routes.ts';

export function renderManual(root: string): Manual;
