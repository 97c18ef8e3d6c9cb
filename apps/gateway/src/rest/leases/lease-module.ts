import { Module } from '@nestjs/common';
import { LeaseController } from './lease-controller.ts';

/** Leases. */
@Module({ controllers: [LeaseController] })
export class LeaseModule {}
