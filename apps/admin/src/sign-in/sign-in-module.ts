import { Module } from '@nestjs/common';
import { SignInController } from './sign-in-controller.ts';

/** Sessions of people who sign in to the console with OpenID Connect. */
@Module({ controllers: [SignInController] })
export class SignInModule {}
