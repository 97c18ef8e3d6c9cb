const URGENT_BIT = 0x8000_0000;

/**
 * The number under which a tenant sends its renewals and acknowledgements. Every queue takes it for another tenant, so they pass the
 * other work of their own tenant, and a flood of them still gets no more than one share.
 */
export function toUrgentTenant(tenant: number): number {
  return (tenant ^ URGENT_BIT) >>> 0;
}

/** Whether the numbers are equal, or one is the {@link toUrgentTenant} of the other. */
export function isSameTenant(a: number, b: number): boolean {
  return a === b || a === toUrgentTenant(b);
}
