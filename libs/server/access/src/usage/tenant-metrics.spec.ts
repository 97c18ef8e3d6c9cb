import { MetricsText } from '@holdfast/telemetry';
import { expect, it } from 'vitest';
import { Accounts } from './accounts.ts';
import { TenantMetrics } from './tenant-metrics.ts';

it('counts the busiest tenants alone and the others together, over the end of a day', () => {
  let wallMs = Date.UTC(2026, 11, 22, 12);
  const accounts = new Accounts({ wallMs: () => wallMs, monotonicMs: () => wallMs });
  const source = new TenantMetrics(accounts, 2);
  const requests = (tenant: string, count: number): void => {
    for (let i = 0; i < count; i++) accounts.getUsage(tenant).request();
  };
  const counted = (): unknown => {
    const metrics = new MetricsText();
    source.addTo(metrics);
    return metrics.toString().match(/(?<=^holdfast_tenant_requests_total).*$/gm);
  };
  requests('small', 1);
  requests('large', 5);
  requests('medium', 3);
  expect(counted()).toEqual(['{tenant="large"} 5', '{tenant="medium"} 3', '{tenant="other"} 1']);
  wallMs += 86_400_000;
  requests('small', 10);
  requests('large', 1);
  expect(counted()).toEqual(['{tenant="large"} 6', '{tenant="medium"} 3', '{tenant="other"} 11']);
});
