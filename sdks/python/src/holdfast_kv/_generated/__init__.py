# Generated from docs/openapi.json by generate.py. Do not edit.
