import { Module } from '@nestjs/common';
import { AuditController } from './audit-controller.ts';

/** The audit log and its settings. */
@Module({ controllers: [AuditController] })
export class AuditModule {}
