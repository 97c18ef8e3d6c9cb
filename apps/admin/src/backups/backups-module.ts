import { Module } from '@nestjs/common';
import { BackupController } from './http/backup-controller.ts';

/** Backups. */
@Module({ controllers: [BackupController] })
export class BackupsModule {}
