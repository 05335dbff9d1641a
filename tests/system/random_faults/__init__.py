# SPDX-License-Identifier: Apache-2.0
"""Seeded faults on real daemons under load, checked against the promises of the manual."""
