import { Module } from '@nestjs/common';
import { TransactionController } from './transaction-controller.ts';

/** Atomic transactions. */
@Module({ controllers: [TransactionController] })
export class TransactionModule {}
