import type { Manual } from '../../src/http/routes/pages/manual-routes.ts';

export function renderManual(root: string): Manual;
