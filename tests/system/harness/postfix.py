# SPDX-License-Identifier: Apache-2.0
"""A real mail server on a real host. It delivers only to the host's own mailboxes."""
import email
import email.policy

from harness import outcomes

INSTALL = """echo 'postfix postfix/main_mailer_type select Local only' | debconf-set-selections
    apt install --no-install-recommends postfix
    postconf home_mailbox=Maildir/ default_transport=error inet_interfaces=loopback-only
    systemctl restart postfix"""


def take(host):
    """Removes and returns root's messages, once the queue is empty."""
    outcomes.wait_for(lambda: not host("postqueue -j"), "the mail queue is empty", 120)
    texts = host(r"""shopt -s nullglob
                     for file in Maildir/new/*; do cat $file; printf '\0'; rm $file; done""")
    return [email.message_from_string(text, policy=email.policy.default)
            for text in texts.split("\0")[:-1]]


def pass_minutes(hosts, minutes):
    """Runs the health service as its timer would in that time."""
    for _ in range(minutes):
        for host in hosts:
            host("systemctl reset-failed cfsgate-health; systemctl start cfsgate-health")
